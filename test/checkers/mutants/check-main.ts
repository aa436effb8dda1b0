// `npm run mutants -- check`: lists every source patch that no longer applies.
import { patchProblems, patchSets, scriptProblems, survivorProblems } from './applicability.ts';
import { undefinedNames } from './undefined-names.ts';

const problems = [...patchSets.flatMap(patchProblems), ...survivorProblems(), ...scriptProblems()];
if (problems.length === 0) problems.push(...undefinedNames(patchSets));
for (const problem of problems) console.log(`${problem}\n`);
console.log(`patch sets: ${patchSets.length}, problems: ${problems.length}`);
if (problems.length > 0) process.exitCode = 1;
