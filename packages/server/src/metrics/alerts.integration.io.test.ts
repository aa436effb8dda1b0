import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';

const root = join(import.meta.dirname, '../../../..');
const text = (path: string): string => readFileSync(join(root, path), 'utf8');

interface Alert {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly summary: string; readonly runbook: string };
}

const rulesPath = 'deploy/prometheus/rules.yaml';
const { groups } = parse(text(rulesPath)) as { groups: { rules: Alert[] }[] };
const alerts = groups.flatMap(({ rules }) => rules);

/** The type and label of each metric of stores and gateways. Other tests compare these pages with the definitions. */
const documented = new Map(
  [
    ...(text('docs/reference/metrics.md') + text('docs/operations/networking.md')).matchAll(
      /^\| `(\w+)(?:\{(\w+)\})?` +\| (Histogram\.)?/gm,
    ),
  ].map(([, name = '', label, mark]) => [name, { isHistogram: mark !== undefined, label }] as const),
);

/** Reports unknown metrics and labels in an expression. */
function problemsOf(expression: string): string[] {
  const problems: string[] = [];
  const named = [
    ...expression.matchAll(
      /\b((?:flotilla|process|nodejs)_\w+)(?:\{(?:namespace="\$namespace"(?:, )?)?(\w+)?)?/g,
    ),
  ];
  if (named.length === 0) problems.push(`no metric in ${expression}`);
  for (const [, name = '', label] of named) {
    const family = documented.get(name.replace(/_(bucket|sum|count)$/, ''));
    const found = documented.get(name) ?? (family?.isHistogram ? family : undefined);
    if (found === undefined) problems.push(`${name} is not in docs/reference/metrics.md`);
    else if (label !== undefined && !['instance', 'le', found.label].includes(label)) {
      problems.push(`${name} has no label ${label}`);
    }
  }
  return problems;
}

/** Evaluates simple threshold expressions. Returns undefined for those that need Prometheus. */
function fires(expression: string, value: number): boolean | undefined {
  const [, wrap, sign, limit] =
    /^(abs\(|max by \([\w, ]+\) \()?\w+\)? ([<>]) ([\d.]+)$/.exec(expression) ?? [];
  if (sign === undefined) return undefined;
  const seen = wrap === 'abs(' ? Math.abs(value) : value;
  return sign === '>' ? seen > Number(limit) : seen < Number(limit);
}

describe('the alert rules', () => {
  test('use only existing metrics and labels', () => {
    expect(alerts.flatMap(({ expr }) => problemsOf(expr))).toEqual([]);
    expect(problemsOf('flotilla_gropus_stuck > 0')).toHaveLength(1);
    expect(problemsOf('flotilla_groups_stuck{peer="s1"} > 0')).toHaveLength(1);
  });

  test('keep the clusters of different namespaces apart', () => {
    const aggregations = alerts.flatMap(({ expr }) => expr.match(/\b(sum|max|min|avg|count)\b[^)]*/g) ?? []);
    expect(aggregations).not.toEqual([]);
    expect(aggregations.filter((each) => !each.includes(' by (namespace, job'))).toEqual([]);
  });

  test('map one to one to the sections of the runbook, and link to them', () => {
    const page = 'docs/runbooks/alerts.md';
    const sections = text(page).match(/(?<=^### )Flotilla\w+$/gm);
    expect(sections?.toSorted()).toEqual(alerts.map(({ alert }) => alert).sort());
    for (const { alert, annotations } of alerts)
      expect(annotations.runbook).toBe(`${page}#${alert.toLowerCase()}`);
  });

  test('have a severity, a summary and, for transient conditions, a delay', () => {
    for (const { alert, labels, annotations, for: wait } of alerts) {
      expect(['critical', 'warning']).toContain(labels.severity);
      expect(annotations.summary.length).toBeGreaterThan(20);
      expect(wait === undefined).toBe(
        ['FlotillaReplicaQuarantined', 'FlotillaStoreMisbehaved'].includes(alert),
      );
    }
  });

  // Alert, healthy value, unhealthy value.
  test.each([
    ['FlotillaGroupWithoutLeader', 0, 1],
    ['FlotillaGroupStuck', 0, 1],
    ['FlotillaStoreUnreachable', 1, 0],
    ['FlotillaStoreNotReady', 1, 0],
    ['FlotillaReplicaQuarantined', 0, 1],
    ['FlotillaDiskAlmostFull', 50e9, 1e9],
    ['FlotillaMoveStuck', 0, 2],
    ['FlotillaClockOff', 0.02, -1.5],
    ['FlotillaCertificateExpires', 90 * 86_400, 13 * 86_400],
  ])('%s is quiet at %d and fires at %d', (name, healthy, unhealthy) => {
    const expression = alerts.find(({ alert }) => alert === name)?.expr ?? '';
    expect([fires(expression, healthy), fires(expression, unhealthy)]).toEqual([false, true]);
  });

  const promtool = (...args: readonly string[]) => spawnSync('promtool', args, { encoding: 'utf8' });
  test.skipIf(promtool('--version').error !== undefined)(
    'pass the promtool checks and tests (skipped without promtool)',
    () => {
      const checked = promtool('check', 'rules', join(root, rulesPath));
      expect([checked.status, checked.stderr]).toEqual([0, '']);
      const tested = promtool('test', 'rules', join(root, 'deploy/prometheus/rules.test.yaml'));
      expect([tested.status, tested.stdout + tested.stderr]).toEqual([0, expect.stringContaining('SUCCESS')]);
    },
  );
});

test('the dashboard uses only existing metrics and labels', () => {
  const board = JSON.parse(text('deploy/grafana/flotilla.json')) as {
    panels: { title: string; targets?: { expr: string }[] }[];
  };
  const expressions = board.panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr));
  expect(expressions).not.toEqual([]);
  expect(expressions.flatMap(problemsOf)).toEqual([]);
  // Stores of different clusters have the same names.
  const unscoped = /\b(flotilla|process|nodejs)_\w+\b(?!\{namespace="\$namespace")/;
  expect(expressions.filter((expression) => unscoped.test(expression))).toEqual([]);
  // Other programs export process and Node.js metrics too.
  expect(expressions.filter((expression) => !expression.includes('flotilla_'))).toEqual([]);
});
