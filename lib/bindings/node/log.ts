// The default log. `console` would make the event loop wait for a stopped terminal, and with it the
// signals of lost locks. So the library's thread writes the lines, and limits their rate.
import { loadAddon } from './addon';

/** The values of holdfast_log_topic in holdfast/c.h. Each topic has its own limit. */
export enum LogTopic {
  Other = 0,
  FailedRelease = 1,
  LossAtRelease = 2,
  Loss = 3,
}

type Write = (topic: LogTopic, line: string) => void;

let write: Write | undefined;

function chooseWrite(): Write {
  try {
    return loadAddon().log;
  } catch {
    // Only fake servers work here.
    return (_topic, line) => console.warn('holdfast: %s', line);
  }
}

export function logToStderr(topic: LogTopic, line: string): void {
  write ??= chooseWrite();
  write(topic, line);
}
