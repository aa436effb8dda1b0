import type { StoreId } from '@flotilla/base';
import type { LinkReport } from '../vitals.ts';
import type { Scene } from './scene.ts';
import { SILENT_MS } from './stores.ts';

/** One end of a connection, and what it says of the other. */
interface End {
  readonly from: StoreId;
  readonly to: StoreId;
  readonly link: LinkReport;
}

/**
 * Stores that both run and do not hear each other, or only one the other. Groups get on as long as a majority is
 * connected; replicas on the wrong side of a cut fall behind without anybody being down.
 */
export function findInLinks(scene: Scene): void {
  const { reports } = scene;
  for (const [storeId, { vitals }] of reports) {
    for (const link of vitals.links) {
      const back = reports.get(link.storeId)?.vitals.links.find((each) => each.storeId === storeId);
      if (back === undefined) continue;
      const there: End = { from: storeId, to: link.storeId, link };
      if (isDeaf(link) && isDeaf(back)) {
        if (storeId < link.storeId) slow(there, back, scene);
      } else if (isDeaf(link)) oneWay(there, scene);
      else if (storeId < link.storeId) cut(there, { from: link.storeId, to: storeId, link: back }, scene);
    }
  }
}

/** It talks to us and does not hear us. */
function isDeaf({ isUp, silentMs, unansweredMs }: LinkReport): boolean {
  return isUp && silentMs < SILENT_MS && unansweredMs >= SILENT_MS;
}

/** Each hears the other, so nothing is cut. */
function slow({ from, to, link }: End, back: LinkReport, { say }: Scene): void {
  const seconds = Math.round(Math.min(link.unansweredMs, back.unansweredMs) / 1_000);
  say({
    severity: 'warning',
    what: `the network between stores ${from} and ${to} is very slow`,
    evidence: `each hears the other, and neither has had an answer for ${seconds} s`,
    next: 'look at the load and the losses of the network between their machines',
    command: '',
  });
}

function oneWay({ from, to, link }: End, { say }: Scene): void {
  say({
    severity: 'warning',
    what: `the network from store ${from} to store ${to} is cut in this direction only`,
    evidence: `${from} hears ${to}, which has answered nothing for ${Math.round(link.unansweredMs / 1_000)} s`,
    next: `look at routes and firewalls from the machine of ${from} to that of ${to}`,
    command: '',
  });
}

function cut(there: End, back: End, { config, say }: Scene): void {
  const isDown = ({ link }: End): boolean => !link.isUp && link.silentMs >= SILENT_MS;
  // One that has just started is still about to connect: it has missed nobody for long.
  if (!isDown(there) || !isDown(back)) return;
  const address = config.stores.find(({ storeId }) => storeId === there.to)?.address ?? '';
  const [host = '', port = ''] = address.split(/:(?=\d+$)/);
  const says = [there, back].filter(({ link }) => link.trouble !== '');
  say({
    severity: 'warning',
    what: `stores ${there.from} and ${there.to} do not reach each other, though both run`,
    evidence: says.map(({ from, link }) => `${from} says: ${link.trouble}`).join('; '),
    next: `look at the network between their machines; from that of ${there.from}, try`,
    command: `nc -vz ${host} ${port}`,
  });
}
