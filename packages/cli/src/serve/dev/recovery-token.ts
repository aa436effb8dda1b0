import { existsSync } from 'node:fs';
import { createTokenFile } from '../../framework/token-files.ts';
import type { DevPlan } from './plan.ts';

/** Gives the stores a recovery token, with which `dev` can start a cluster whose access control is enabled. */
export function withRecoveryToken(plan: DevPlan, tokenFile: string): DevPlan {
  if (!existsSync(tokenFile)) createTokenFile(tokenFile);
  const stores = plan.stores.map((store) => ({
    ...store,
    args: [...store.args, '--recovery-token-file', tokenFile],
  }));
  return { ...plan, stores };
}
