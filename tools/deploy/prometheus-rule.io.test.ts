import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

// Kustomize cannot include a file in an object, so the Prometheus Operator needs a copy of the rules.

const deploy = join(import.meta.dirname, '..', '..', 'deploy');
const HEADER = `# Generated from deploy/prometheus/rules.yaml: npm test -- tools/deploy/prometheus-rule -u
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: flotilla
  labels:
    app.kubernetes.io/name: flotilla
spec:
`;

test('the PrometheusRule has the current alerts', async () => {
  const rules = readFileSync(join(deploy, 'prometheus', 'rules.yaml'), 'utf8');
  await expect(HEADER + rules.replaceAll(/^(?=.)/gm, '  ')).toMatchFileSnapshot(
    join(deploy, 'components', 'prometheus-operator', 'rules.yaml'),
  );
});
