// Loads the addon, which connects to real servers. Fake servers work without it.
import { existsSync, readFileSync } from 'node:fs';
import { getCACertificates } from 'node:tls';
import { OtherError } from './errors';
import { type Failure, type NativeClient, type Subscription, orThrow } from './native';
import { runInNextTurn } from './next-turn';

/** A configuration as text, or the path of its file. With neither, the environment applies. */
export interface ConfigSource {
  config?: string;
  path?: string;
  /** `config` is the JSON of an object, whose times may be numbers of milliseconds. */
  isObject?: boolean;
}

/** Tells the library that the JSON after it was made of an object (lib/config/config.cc). */
const MARK_OF_OBJECT = '/* JavaScript object */';

interface OpenRequest extends ConfigSource, Subscription {
  /** The certificates of trusted CAs, in PEM form. */
  authorities: string;
  /** Whether process.env may differ from the C environment, which the library reads. */
  hasVariables: boolean;
  /** Those of process.env, as NAME=value. */
  variables: string[];
  /** Whether the event loop does the I/O of calls, instead of the client's thread. */
  drives: boolean;
  /** Is called when the client's thread has queued events. */
  wake: () => void;
}

/** The exports of addon/module.c. */
interface Addon {
  open(request: OpenRequest): NativeClient | Failure;
  joinMetrics(texts: string[]): string | Failure;
  log: (topic: number, line: string) => void;
}

const FAKE_ADVICE =
  'For development, use the server fake://, whose locks hold only within one process. ' +
  'Unit tests can use FakeServers of holdfast/testing';

function adviceForLoadFailure(): string {
  const hasNativeFolder = typeof __dirname === 'string' && existsSync(`${__dirname}/native`);
  if (hasNativeFolder) {
    return `It needs Linux with glibc 2.34+ or musl 1.2+, and a package built for ${process.arch}`;
  }
  return (
    'Its folder "native" is missing: mark holdfast as external in your bundler, ' +
    'or reinstall it'
  );
}

export function loadAddon(): Addon {
  if (process.platform !== 'linux') {
    throw new OtherError(
      `a real client needs Linux, not ${process.platform}: use a container. ${FAKE_ADVICE}`,
    );
  }
  // The dynamic linker knows best which C library this process has. The addon for musl goes first,
  // because glibc always refuses it, whereas Alpine with gcompat may accept the one for glibc.
  const failures: unknown[] = [];
  for (const folder of [`${process.arch}-musl`, process.arch]) {
    try {
      // eslint-disable-next-line @typescript-eslint/no-require-imports -- No import for addons.
      return require(`./native/${folder}/holdfast.node`);
    } catch (failure) {
      failures.push(failure);
    }
  }
  const [onMusl, onGlibc] = failures;
  throw new OtherError(
    `holdfast cannot load its addon. ${adviceForLoadFailure()}. ${FAKE_ADVICE}. ` +
      `For glibc: ${onGlibc}\nFor musl: ${onMusl}`,
    { cause: onGlibc },
  );
}

function extraAuthorities(): string[] {
  const path = process.env.NODE_EXTRA_CA_CERTS;
  try {
    return path ? [readFileSync(path, 'latin1')] : [];
  } catch {
    return []; // Node itself warns of a file that it cannot read.
  }
}

/** Returns the CAs that Node trusts. Its built-in ones must not widen a choice by SSL_CERT_FILE. */
function trustedAuthorities(): string {
  const builtIn = process.env.SSL_CERT_FILE ? [] : getCACertificates();
  return [...builtIn, ...extraAuthorities()].join('\n');
}

/** In Jest, Bun and worker threads, process.env is only a copy of the C environment. */
function ownVariables(): string[] {
  const names = Object.keys(process.env).filter((name) => name.startsWith('HOLDFAST_'));
  return names.map((name) => `${name}=${process.env[name] ?? ''}`);
}

/** The addon drives a client through libuv, Node's event loop. Bun and Deno only imitate that. */
function runsOnLibuv(): boolean {
  return !process.versions.bun && !process.versions.deno;
}

export function connectToServers(source: ConfigSource, subscription: Subscription): NativeClient {
  const drives = runsOnLibuv();
  // Deno has no copy, and needs a permission to list all variables.
  const hasVariables = !process.versions.deno;
  const wakeNow = () => subscription.events.onWake();
  // Without driving, each result is a wake-up. A runtime handles many of those in a row, so a
  // steady load of calls would starve other I/O.
  const wakeLater = () => runInNextTurn(wakeNow);
  const client = loadAddon().open({
    config: source.isObject ? `${MARK_OF_OBJECT}${source.config}` : source.config,
    path: source.path,
    ...subscription,
    authorities: trustedAuthorities(),
    hasVariables,
    variables: hasVariables ? ownVariables() : [],
    drives,
    wake: drives ? wakeNow : wakeLater,
  });
  return orThrow(client);
}
