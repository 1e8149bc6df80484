// The layer that the fake replaces. Only opening a real client loads the addon.
import { existsSync, readFileSync } from 'node:fs';
import { setImmediate } from 'node:timers';
import * as tls from 'node:tls';
import * as errors from './errors';

export type Failure = [code: number, message: string, holder: string, remaining: number];
export enum Event {
  Done = 1,
  Lost,
  Notice,
  Password,
  LockAcquired,
  LockReleased,
  LockLost,
}
export enum Op {
  Acquire,
  Extend,
  Release,
  ValidMs,
  Fence,
  Slot,
  Cancel,
  Detach,
  Inspect,
  Events,
  Password,
  Ref,
  Unref,
  Close,
  Free,
  Metrics,
  Listen,
}
/** See Call in addon.c. */
export type Native = (
  op: Op,
  target?: unknown,
  argument?: unknown,
  tag?: number,
  token?: Uint8Array,
  label?: Uint8Array,
) => unknown;
/** Opens a native client, which calls `wake` when it has events. */
export type Connect = (wake: () => void, asksPassword: boolean) => Native;

/** In the order of holdfast_code, from 1. */
export const CLASSES = [
  errors.HeldError,
  errors.UndecidedError,
  errors.NoQuorumError,
  errors.LostError,
  errors.MisconfiguredError,
  errors.AlreadyRunError,
  errors.CancelledError,
  errors.InvalidArgumentError,
  errors.PermissionDeniedError,
];

export function toError([code, text, holder, remaining]: Failure) {
  const kind = CLASSES[code - 1] ?? errors.OtherError;
  // The library writes max_hold(ers). Spare lock names: they are quoted, or precede the reason.
  const option =
    kind === errors.InvalidArgumentError
      ? /(?<=^|^[^"']* )max_hold(?=(ers)?( |,|$))/g
      : /max_hold(?=: raise that limit[^:]*$)/;
  const error = new kind(text.replace(option, 'maxHold'));
  return Object.assign(error, holder && { holder }, remaining >= 0 && { remaining });
}

function loadAddon(): Record<'open' | 'call', (...args: unknown[]) => unknown> {
  if (process.platform !== 'linux') {
    throw new errors.OtherError(
      `a real client needs Linux with glibc, not ${process.platform}: ` +
        'use a container, or FakeServers of holdfast/testing in unit tests',
    );
  }
  try {
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- Addons cannot be imported.
    return require(`./native/${process.arch}/holdfast.node`);
  } catch (cause) {
    const why =
      typeof __dirname === 'string' && existsSync(`${__dirname}/native`)
        ? `It needs Linux with glibc 2.34+ (not Alpine), and a package built for ${process.arch}`
        : 'Its folder "native" is missing: mark holdfast as external in your bundler, or reinstall it';
    throw new errors.OtherError(`holdfast cannot load its addon. ${why}. ${cause}`, { cause });
  }
}

/** The CAs that Node trusts. Its built-in ones must not widen a choice by SSL_CERT_FILE. */
function authorities() {
  const { getCACertificates } = tls as { getCACertificates?: () => string[] }; // Since Node 22.15.
  const { SSL_CERT_FILE: chosen, NODE_EXTRA_CA_CERTS: extra } = process.env;
  const all = chosen ? [] : [...(getCACertificates?.() ?? tls.rootCertificates)];
  try {
    if (extra) all.push(readFileSync(extra, 'latin1'));
  } catch {
    /* Node itself warns of this file. */
  }
  return Buffer.from(`${all.join('\n')}\0`);
}

export const toServers =
  (config?: Uint8Array, path?: Uint8Array): Connect =>
  (wake, asks) => {
    const addon = loadAddon(),
      defer = setImmediate; // A test may replace the timers later.
    // Node runs up to 1,000 wake-ups in a row, so handling events there would starve other I/O.
    const handle = addon.open(config, path, authorities(), asks, () => defer(wake));
    if (Array.isArray(handle)) throw toError(handle as Failure);
    return addon.call.bind(addon, handle);
  };
