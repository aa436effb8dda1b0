import type { ClusterConfig } from './config.ts';

/** Whether all stores have the same host in their addresses. */
export function isOneMachine({ stores }: ClusterConfig): boolean {
  return new Set(stores.map(({ address }) => address.slice(0, address.lastIndexOf(':')))).size < 2;
}
