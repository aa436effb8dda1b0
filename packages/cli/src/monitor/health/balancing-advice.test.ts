import { expect, test } from 'vitest';
import { group, status } from '../../testing/status.ts';
import { balancingAdvice } from './balancing-advice.ts';

test.each([
  ['an upgraded cluster', false, ['flotilla policy --auto on']],
  ['balancing that an operator has turned off', true, []],
])('the advice for %s', async (_, firstAuto, commands) => {
  const config = async (number?: number) => ({ policy: { auto: number === 1 && firstAuto } }) as never;
  const found = status({ groups: [group(1), group(2)] });
  expect((await balancingAdvice({ config }, found)).map(({ command }) => command)).toEqual(commands);
});
