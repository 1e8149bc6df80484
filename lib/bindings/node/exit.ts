// Runs actions when the program exits, after all of the program's own `exit` listeners.
//
// A plain listener cannot do that, because the program may add its own at the last moment. Nor can
// a wrapper around process.emit, because modules such as signal-exit replace that function.
// So each of the three ways to exit has its own hook:
// - The event loop runs out of work: microtasks still run after the listeners. Bun and Deno run
//   none, so there a listener is kept at the end.
// - process.exit() calls process.reallyExit() after the listeners.
// - An uncaught exception is announced before the listeners, which can then be rearranged. Deno
//   calls none of them.

/** May run several times, and must do nothing twice. */
type Action = () => void;
type ReallyExit = (code?: number) => never;

const runsMicrotasksAtExit = !process.versions.bun && !process.versions.deno;
const actions = new Set<Action>();
let exiting = false;

/** An action may call process.exit(), which starts over here, so that no action is left out. */
function runActions(): void {
  for (const action of actions) action();
}

/** Makes process.reallyExit run the actions first, even if a later exit listener replaces it. */
function runActionsBeforeReallyExit(): void {
  let current = (process as unknown as { reallyExit: ReallyExit }).reallyExit;
  Object.defineProperty(process, 'reallyExit', {
    configurable: true,
    get(): ReallyExit {
      const reallyExit = current;
      return (code) => {
        runActions();
        return reallyExit.call(process, code);
      };
    },
    set(replacement: ReallyExit) {
      current = replacement;
    },
  });
}

/** This is the first exit listener, so it runs even if another one throws or exits. */
function onExit(): void {
  exiting = true;
  void Promise.resolve().then(() => {
    exiting = false; // The program goes on if it has only emitted the event.
    runActions();
  });
  runActionsBeforeReallyExit();
}

/** Some modules remove all exit listeners, to be rid of those of other modules. */
function restoreOnExit(event: string | symbol, removed: unknown): void {
  if (event === 'exit' && removed === onExit) process.on('exit', onExit);
}

/** A listener that was added at the last moment must still come first. */
function runActionsIfLastListener(): void {
  if (process.listeners('exit').at(-1) === runActionsIfLastListener) runActions();
}

function moveListenerToEnd(): void {
  process.off('exit', runActionsIfLastListener);
  if (actions.size > 0) process.on('exit', runActionsIfLastListener);
}

/** This event comes before the listener is added, so the move must wait. */
function onNewListener(event: string | symbol, added: unknown): void {
  if (event !== 'exit' || added === runActionsIfLastListener) return;
  void Promise.resolve().then(moveListenerToEnd);
}

/** Replaces the exit listeners by one that calls them, and then runs the actions in any case. */
function runActionsAfterExitListeners(): void {
  const listeners = process.rawListeners('exit');
  process.removeAllListeners('exit');
  process.on('exit', (code) => {
    try {
      for (const listener of listeners) listener.call(process, code);
    } finally {
      runActions();
    }
  });
}

function programHandlesExceptions(): boolean {
  if (process.listenerCount('uncaughtException') > 0) return true;
  return process.hasUncaughtExceptionCaptureCallback?.() ?? false;
}

function onUncaughtException(): void {
  if (!exiting && programHandlesExceptions()) return;
  // After an exit listener has thrown, no other one runs.
  const listenersWillRun = !exiting && !process.versions.deno;
  if (listenersWillRun) {
    runActionsAfterExitListeners();
  } else {
    runActions();
  }
}

export function addExitAction(action: Action): void {
  if (actions.size === 0) {
    if (!runsMicrotasksAtExit) process.on('newListener', onNewListener);
    process.prependListener('exit', onExit);
    process.on('removeListener', restoreOnExit);
    process.on('uncaughtExceptionMonitor', onUncaughtException);
  }
  actions.add(action);
}

export function removeExitAction(action: Action): void {
  actions.delete(action);
  if (actions.size === 0) {
    process.off('removeListener', restoreOnExit);
    process.off('exit', onExit);
    process.off('uncaughtExceptionMonitor', onUncaughtException);
    process.off('newListener', onNewListener);
    process.off('exit', runActionsIfLastListener);
  }
}
