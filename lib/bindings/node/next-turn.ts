// Runs an action in a later turn of the event loop, as setImmediate does.
// Tests often replace the timers, even before this package is loaded, so this uses a message.
import { MessageChannel, type MessagePort } from 'node:worker_threads';

const waitingActions: (() => void)[] = [];
let port: MessagePort | undefined;

function runWaitingActions(): void {
  for (const action of waitingActions.splice(0)) action();
}

function openPort(): MessagePort {
  const { port1: sender, port2: receiver } = new MessageChannel();
  receiver.on('message', runWaitingActions);
  sender.unref();
  receiver.unref();
  return sender;
}

/** Does not keep the program alive. */
export function runInNextTurn(action: () => void): void {
  port ??= openPort();
  waitingActions.push(action);
  if (waitingActions.length === 1) port.postMessage(null);
}
