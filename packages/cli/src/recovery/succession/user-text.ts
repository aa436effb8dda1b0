import { formatList } from '@flotilla/base';
import type { PromotionPlan } from '@flotilla/client/internal/standby';

/** Says what a promotion does to the standby's users and roles. Only the additions are abbreviated. */
export function userLines({ users }: Pick<PromotionPlan, 'users'>): string[] {
  if (users === undefined) return [];
  const lists = {
    adds: formatList(users.added),
    replaces: users.replaced.join(', '),
    removes: users.removed.join(', '),
    keeps: users.kept.join(', '),
  };
  return [
    ...Object.entries(lists).flatMap(([verb, names]) => (names === '' ? [] : `${verb}: ${names}`)),
    ...users.warnings.map((warning) => `warning: ${warning}`),
  ];
}
