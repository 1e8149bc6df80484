// Metrics in the text format of Prometheus.
import { loadAddon } from './addon';
import { checkText, demand } from './input';
import { orThrow } from './native';

function escapeLabelValue(value: string): string {
  return value.replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n');
}

/** @internal Turns { app: 'a', zone: 'b' } into app="a",zone="b". */
export function formatLabels(labels: Record<string, string>): string {
  demand(labels && typeof labels === 'object', 'labels must be an object, such as { app: "a" }');
  const pairs = Object.entries(labels).map(
    ([name, value]) => `${name}="${escapeLabelValue(String(value))}"`,
  );
  return checkText(pairs.join(','), 'a label');
}

/** Joins the results of several clients' `metrics(labels)`, which need different labels. */
export function joinMetrics(...texts: string[]): string {
  for (const text of texts) checkText(text, 'each argument of joinMetrics');
  // The metrics of fake clients are empty, and must not need the addon.
  const pages = texts.filter((text) => text !== '');
  if (pages.length === 0) return '';
  return orThrow(loadAddon().joinMetrics(pages));
}
