// Traces locks with OpenTelemetry. Call `tracedUsing(locks, ...)` instead of `locks.using(...)`.
// It creates a span for the whole call, with child spans for the wait and the work.
import { SpanStatusCode, trace } from '@opentelemetry/api';

const tracer = trace.getTracer('locks');

function inSpan(title, attributes, work) {
  return tracer.startActiveSpan(title, { attributes }, async (span) => {
    try {
      return await work();
    } catch (error) {
      span.setStatus({ code: SpanStatusCode.ERROR, message: String(error) });
      throw error;
    } finally {
      span.end();
    }
  });
}

export function tracedUsing(locks, name, options, work) {
  return inSpan('lock', { 'lock.name': name }, () => {
    const waiting = tracer.startSpan('lock wait');
    const hold = (lock) => {
      waiting.end();
      return inSpan('lock hold', { 'lock.fence': lock.fence }, () => work(lock));
    };
    return locks.using(name, options, hold).finally(() => waiting.isRecording() && waiting.end());
  });
}
