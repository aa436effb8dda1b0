import { lockRoutes } from './locks.ts';
import { readRoutes } from './reads.ts';
import type { Route } from './route.ts';
import { watchRoute } from './watch.ts';
import { writeRoutes } from './writes.ts';

/** By path. */
export const routes: ReadonlyMap<string, Route> = new Map(
  [...readRoutes, ...writeRoutes, watchRoute, ...lockRoutes].map((route) => [`/v1/${route.name}`, route]),
);
