import assert from 'node:assert/strict';
import { followInterrupted } from '../interruptions.ts';
import { codeBlock } from '../manual.ts';
import { writeRecords } from '../records.ts';
import { flotilla } from '../stores.ts';
import { Workspace } from '../workspace.ts';
import { FIRST_KEY, INSTALL_SCRIPT, initValues } from './install.ts';

const HEADING = 'A standby on Kubernetes';
const PROMOTING = 'Promoting in a job';
const RESYNCING = 'Resyncing in a job';
const OVERLAY = 'standby/kustomization.yaml';
const COMPONENT = '  - deploy/components/standby\n';

async function installPrimary(primary: Workspace): Promise<void> {
  await primary.follow('Installing', initValues());
  const heartbeat = codeBlock(HEADING, 'yaml').replaceAll(/^/gm, '  ');
  primary.edit('production/kustomization.yaml', { 'patches:\n': `patches:\n${heartbeat}\n` });
  await primary.follow('Installing', {}, INSTALL_SCRIPT);
  await primary.follow('Installing', {}, FIRST_KEY);
}

async function installStandby(primary: Workspace): Promise<Workspace> {
  const site = await Workspace.create('standby');
  site.exported = primary.exported;
  site.write('primary.key', primary.read('production/secrets/backup-encryption.key'));
  const destination = `s3://backups/${primary.namespace} --encryption-key primary.key`;
  await site.follow('Installing', {
    production: 'standby',
    's3://backups/shop': destination,
    ...initValues(),
  });
  site.edit(OVERLAY, { 'components:\n': `components:\n${COMPONENT}` });
  await site.follow(HEADING);
  return site;
}

/** A planned switch to a standby in a second namespace keeps the data, and the application's tokens of both sites work. The first site then follows. */
export async function standby(primary: Workspace): Promise<void> {
  await installPrimary(primary);
  const site = await installStandby(primary);
  await writeRecords(primary, 'orders');
  const digest = (workspace: Workspace): Promise<string> =>
    flotilla(workspace, `dump orders/ | sed 's/,"dumpOf":.*//' | sort | sha256sum`);
  const before = await digest(primary);

  await primary.follow('Demoting in a pod');
  await site.follow(PROMOTING);
  await followInterrupted(site, PROMOTING, { ' -- --plan': '' });
  await site.follow(PROMOTING, {}, { block: 1 });
  site.edit(OVERLAY, { [COMPONENT]: '' });
  await site.follow(PROMOTING, {}, { block: 2 });

  assert.equal(await digest(site), before);
  site.write('primary.token', primary.read('production/secrets/app.token'));
  for (const token of ['primary.token', 'standby/secrets/app.token'])
    await flotilla(site, `put app/promoted 1 --token-file - <${token}`);

  primary.edit('production/kustomization.yaml', { 'components:\n': `components:\n${COMPONENT}` });
  await primary.follow(RESYNCING);
  await followInterrupted(primary, RESYNCING, {}, { block: 1 });
  await primary.run('kubectl rollout status deployment/flotilla-standby');
  await site.deleteNamespace();
}
