import { Channel, channels } from './channel';
import { type Client, ClientImpl, type ClientOptions } from './client';
import { toCString, toJson } from './input';
import { type Connect, toServers } from './native';

export * from './alova';
export * from './errors';
export type * from './client';
export type * from './lock';

// Waiting calls and held locks refer to their client, so only an idle one is collected.
const dropped = new FinalizationRegistry<Channel>((channel) => channel.close());
let tooMany = 32;

function openClient(connect: Connect, options: ClientOptions): Client {
  const channel = new Channel(connect, options),
    client = new ClientImpl(channel);
  dropped.register(client, channel);
  if (channels.add(channel).size === tooMany) {
    channel.log(
      `${tooMany} clients are open, each with a thread and connections: close() those ` +
        'that you no longer need, or share one (through globalThis, if modules are reloaded)',
    );
    tooMany *= 2;
  }
  return client;
}

/** `config` is a URL, an object, or YAML or JSON. Without it, HOLDFAST_NODES and so on apply. */
export function open(config?: object | string, options: ClientOptions = {}) {
  if (config instanceof URL) config = config.href;
  const text = config && typeof config === 'object' ? toJson(config) : config;
  const bytes = text === undefined ? undefined : toCString(text, 'the configuration');
  return openClient(toServers(bytes), options);
}

/** Reads the configuration from a YAML or JSON file. */
export function openFile(path: string, options: ClientOptions = {}) {
  return openClient(toServers(undefined, toCString(path, 'the path')), options);
}
