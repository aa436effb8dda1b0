import type { GroupName } from '@flotilla/base';
import type { Host, HostPorts, Replica } from '@flotilla/host';
import type { Call, Done } from './calls.ts';
import type { MemberView, Versions } from './formats.ts';
import type { LibraryMachine } from './state/machine.ts';

/** The only Raft group of a node. */
export const GROUP: GroupName = { gid: 0, incarnation: 0 };

/** What the components of a node share. */
export interface NodeContext {
  readonly id: string;
  readonly incarnation: string;
  /** The sorted IDs of the option `peers`. Empty if the node has no port. */
  readonly peerIds: readonly string[];
  /** False if the node only joins a cluster. */
  readonly mayFound: boolean;
  /** The highest versions that this node can apply. */
  readonly supported: Versions;
  readonly ports: HostPorts;
  readonly host: Host;
  readonly now: () => number;
  /** Empty until the node belongs to a cluster. */
  readonly clusterId: () => string;
  /** Undefined until the node is a member. */
  readonly replica: () => Replica | undefined;
  /** Opens a call of the node itself, with the default timeout. */
  readonly openCall: (done: Done) => Call;
}

export function machineOf(replica: Replica): LibraryMachine {
  return replica.machine as LibraryMachine;
}

export function viewOf(replica: Replica): MemberView {
  return { logIndex: replica.applied.index, members: replica.members, roster: machineOf(replica).roster };
}

export function isVoter({ confState }: Replica, raftId: number): boolean {
  return confState.voters.includes(raftId);
}
