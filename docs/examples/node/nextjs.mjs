// The client of a Next.js application. Add 'holdfast' to `serverExternalPackages` in
// next.config.js, because the package loads native libraries and cannot be bundled.
import { open } from 'holdfast';

/**
 * Opens the client on first use, so that `next build` does not connect to Redis. The client is
 * stored in `globalThis`, so that it survives hot reloads.
 */
export function getLocks() {
  globalThis.holdfast ??= open();
  return globalThis.holdfast;
}
