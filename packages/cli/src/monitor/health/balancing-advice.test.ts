import { expect, test } from 'vitest';
import { group, status } from '../../testing/status.ts';
import { balancingAdvice } from './balancing-advice.ts';

test.each([
  ['an upgraded cluster', 5, false, ['flotilla policy --auto on']],
  ['an upgrade before finalization', 4, false, []],
  ['balancing that an operator has turned off', 5, true, []],
])('the advice for %s', async (_, format, firstAuto, commands) => {
  const config = async (number?: number) =>
    ({ format, policy: { auto: number === 1 && firstAuto } }) as never;
  const found = status({ groups: [group(1), group(2)] });
  expect((await balancingAdvice({ config }, found)).map(({ command }) => command)).toEqual(commands);
});
