import { expect, test } from 'vitest';
import { descriptorSetting, detectManager, launchOf } from './launch.ts';

const child = { pid: 70, argv: ['node', '/usr/local/bin/flotilla'], env: {} };
const pod = { KUBERNETES_SERVICE_HOST: '10.96.0.1' };
const unit = (name: string, isUserUnit = false) => ({ kind: 'systemd', unit: name, isUserUnit }) as const;

test.each([
  [{}, '0::/user.slice/session-1.scope', undefined],
  [{ env: pod }, '0::/', undefined],
  [{ env: { SYSTEMD_EXEC_PID: '9' } }, '0::/system.slice/cron.service', undefined],
  [{ env: { SYSTEMD_EXEC_PID: '70' } }, '0::/user@1.service/app.slice/db.service', unit('db.service', true)],
  [{}, '2:cpu:/\n1:name=systemd:/system.slice/flotilla@s1.service\n0::/\n', unit('flotilla@s1.service')],
  [{ pid: 1, env: pod }, '', { kind: 'kubernetes' }],
  [{ pid: 1, env: { container: 'podman' } }, '', { kind: 'podman' }],
  [{ argv: ['node', '/app/dist/main.js'] }, '', { kind: 'docker' }],
])('the manager of %j in %j is %j', (differences, cgroups, manager) => {
  expect(detectManager({ ...child, ...differences }, cgroups)).toEqual(manager);
});

test.each(['s1', 's1.2'])('store %s derives the unit and the file of another store', (ownId) => {
  const launch = (id: string) => ({
    manager: unit(`flotilla@${id}.service`),
    settingsFile: { path: `/etc/s10/${id}.yaml`, isComplete: true },
  });
  expect(launchOf(launch('s1'), ownId, 's3')).toEqual(launch('s3'));
});

test('the limit on descriptors is named as its manager names it', () => {
  expect(descriptorSetting(unit('db.service'))).toBe('LimitNOFILE in db.service');
  expect(descriptorSetting({ kind: 'podman' })).toBe('--ulimit nofile of podman run');
});
