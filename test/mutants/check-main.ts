// `npm run mutants -- check`: lists every source patch that no longer applies.
import { patchProblems, patchSets, survivorProblems } from './applicability.ts';

const problems = [...patchSets.flatMap(patchProblems), ...survivorProblems()];
for (const problem of problems) console.log(`${problem}\n`);
console.log(`patch sets: ${patchSets.length}, problems: ${problems.length}`);
if (problems.length > 0) process.exitCode = 1;
