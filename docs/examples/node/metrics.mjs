// Serves Holdfast's metrics together with those of prom-client, and logs each lock.
// Call `metricsServer.listen(port, host)` at startup.
import { createServer } from 'node:http';
import { open } from 'holdfast';
import { register } from 'prom-client';

export const locks = open(undefined, {
  // Groups the metrics by the first part of the lock's name: order:42 gets the label "order".
  metricLabel: (name) => name.split(':')[0],
  // Is called whenever a lock is acquired, released or lost.
  listener: ({ type, name, duration }) => console.info(`${type} ${name} after ${duration} ms`),
});

export const metricsServer = createServer(async (request, response) => {
  let text = await register.metrics();
  try {
    text += locks.metrics({ client: 'billing' });
  } catch (error) {
    console.warn(error); // The call throws once the client is closed.
  }
  response.setHeader('Content-Type', register.contentType).end(text);
});
