import { type ConfigSource, connectToServers } from './addon';
import { Channel } from './channel';
import { type Client, ClientImpl } from './client';
import { Closer } from './closer';
import { toConfigText } from './config';
import { addExitAction, removeExitAction } from './exit';
import { connectIfFake } from './fake/url';
import { checkText } from './input';
import type { NativeClient, Subscription } from './native';
import type { ClientOptions } from './types';

export * from './alova';
export * from './errors';
export { joinMetrics } from './metrics';
export type * from './client';
export type * from './lock';
export type * from './types';

/** Waiting calls and held locks refer to their client, so only an idle one is collected. */
const unreferencedClients = new FinalizationRegistry<Closer>((closer) => closer.close());

let openClients = 0;
let nextWarningAt = 32;

/** Warns when the number of open clients suggests a leak, and again whenever it has doubled. */
function warnOfManyClients(channel: Channel): void {
  if (openClients < nextWarningAt) return;
  nextWarningAt *= 2;
  channel.log(
    `${openClients} clients are open, each with a thread and connections: close() those ` +
      'that you no longer need, or share one (through globalThis, if modules are reloaded)',
  );
}

/** Counts the client as open, and tells its holders of an exit, until it is closed. */
function trackUntilClosed(channel: Channel): Closer {
  // The addon finishes the locks afterwards.
  const announceExit = () => {
    for (const holder of channel.holders()) holder.tellToStop('the program exits');
  };
  addExitAction(announceExit);
  openClients += 1;
  warnOfManyClients(channel);
  return new Closer(channel, function onClosed() {
    removeExitAction(announceExit);
    openClients -= 1;
  });
}

function connect(source: ConfigSource, subscription: Subscription): NativeClient {
  const isFile = source.path !== undefined;
  const fake = isFile ? undefined : connectIfFake(source, subscription.events);
  return fake ?? connectToServers(source, subscription);
}

function openClient(source: ConfigSource, options: ClientOptions): ClientImpl {
  const channel = new Channel((subscription) => connect(source, subscription), options);
  const closer = trackUntilClosed(channel);
  const client = new ClientImpl(channel, closer);
  unreferencedClients.register(client, closer);
  return client;
}

/** `config` is a URL, an object, or YAML or JSON. Without it, HOLDFAST_NODES and so on apply. */
export function open(config?: object | string, options: ClientOptions = {}): Client {
  const { text, isObject, warning } = toConfigText(config);
  const client = openClient({ config: text, isObject }, options);
  if (warning) client.log(warning);
  return client;
}

/** Reads the configuration from a YAML or JSON file. */
export function openFile(path: string, options: ClientOptions = {}): Client {
  return openClient({ path: checkText(path, 'the path') }, options);
}
