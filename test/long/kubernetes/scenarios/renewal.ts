import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:tls';
import { followInterrupted } from '../interruptions.ts';
import { asApp, underLoad } from '../load.ts';
import { withForwardedPort } from '../port-forward.ts';
import { expectSpread, flotilla } from '../stores.ts';
import { eventually, type Workspace } from '../workspace.ts';
import { INSTALL_SCRIPT } from './install.ts';

function issuedSerial(workspace: Workspace, name: string): string {
  return new X509Certificate(workspace.read(`production/secrets/${name}.crt`)).serialNumber;
}

function servedSerial(workspace: Workspace, pod: string, port: number): Promise<string | undefined> {
  const ca = workspace.read('production/secrets/ca.crt');
  return withForwardedPort(workspace, `pod/${pod}`, port, async (address) => {
    await using socket = connect({ ...address, ca, servername: 'localhost' });
    await once(socket, 'secureConnect');
    return socket.getPeerX509Certificate()?.serialNumber;
  });
}

async function revokeOldToken(workspace: Workspace): Promise<void> {
  const token = workspace.read('production/secrets/app.token').trim();
  const readToken = `kubectl exec load -- node --print 'fs.readFileSync(process.env.TOKEN_FILE, "utf8")'`;
  await eventually('the application to get its token', async () =>
    (await workspace.run(readToken)).includes(token),
  );
  await workspace.run('cp production/secrets/app.token.old revoked.token');
  await followInterrupted(workspace, 'Revoking the old token');
  await assert.rejects(
    flotilla(workspace, 'get app/greeting --token-file - <revoked.token'),
    /^error: .*token/m,
  );
}

/** The copy is from before the rotation of a token. */
async function expectOutdatedCopyRefused(workspace: Workspace): Promise<void> {
  const [values, refusal] = [{ production: 'outdated' }, /^\S+: outdated\/secrets differs/m];
  for (const heading of ['Rotating a token', 'Renewing certificates'])
    await assert.rejects(workspace.follow(heading, values), refusal);
  await assert.rejects(workspace.follow('Installing', values, INSTALL_SCRIPT), refusal);
}

/** Every store and gateway presents its new certificate, without a restart. The application switches to a new token. */
export async function renewal(workspace: Workspace): Promise<void> {
  const gateways = await workspace.get(
    'pods -l app.kubernetes.io/component=gateway',
    '.items[*].metadata.name',
  );
  const servers = [
    ...['flotilla-0', 'flotilla-1', 'flotilla-2'].map((pod) => ({ pod, port: 7401, name: pod })),
    ...gateways.split(' ').map((pod) => ({ pod, port: 6379, name: 'gateway' })),
  ];
  const previous = servers.map(({ name }) => issuedSerial(workspace, name));
  const containers = () =>
    workspace.get(
      `pods ${servers.map(({ pod }) => pod).join(' ')}`,
      '.items[*].status.containerStatuses[*].containerID',
    );
  await underLoad(workspace, asApp, async () => {
    const before = await containers();
    await workspace.follow('Renewing certificates');
    await workspace.run('cp -a production outdated');
    await followInterrupted(workspace, 'Rotating a token');
    await expectOutdatedCopyRefused(workspace);
    for (const { pod, port, name } of servers) {
      const serial = issuedSerial(workspace, name);
      assert(!previous.includes(serial), `the certificate of ${name} was not renewed`);
      await eventually(
        `${pod} to present its new certificate`,
        async () => (await servedSerial(workspace, pod, port)) === serial,
      );
    }
    await revokeOldToken(workspace);
    assert.equal(await containers(), before);
  });
  await expectSpread(workspace, 3);
}
