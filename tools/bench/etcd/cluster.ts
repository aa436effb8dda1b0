import { join } from 'node:path';
import { freePorts, temporaryDirectory } from '../../../test/process/harness/resources.ts';
import { Running } from '../../../test/process/harness/running.ts';

const MEMBERS = [0, 1, 2];

export interface EtcdCluster {
  /** Client URLs. */
  readonly endpoints: readonly string[];
  readonly pids: readonly number[];
  stop(): Promise<unknown>;
}

/** Starts three members with default settings on loopback. Does not wait for a leader. */
export async function startEtcd(): Promise<EtcdCluster> {
  const port = await freePorts(2 * MEMBERS.length);
  const client = (at: number): string => `http://127.0.0.1:${port + at}`;
  const peer = (at: number): string => `http://127.0.0.1:${port + MEMBERS.length + at}`;
  const members = MEMBERS.map((at) => `m${at}=${peer(at)}`).join(',');
  const servers = MEMBERS.map((at) => {
    const urls = ['--listen-client-urls', client(at), '--advertise-client-urls', client(at)];
    const peers = ['--listen-peer-urls', peer(at), '--initial-advertise-peer-urls', peer(at)];
    const place = ['--name', `m${at}`, '--data-dir', join(temporaryDirectory(), 'etcd')];
    return new Running([...place, ...urls, ...peers, '--initial-cluster', members], { file: 'etcd' });
  });
  return {
    endpoints: MEMBERS.map(client),
    pids: servers.map(({ pid }) => pid),
    stop: () => Promise.all(servers.map((server) => server.stop())),
  };
}
