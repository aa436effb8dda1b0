// Lists the benchmark programs, or runs one.
//
//   npm run bench [-- NAME [FLAG...]]
import { printLine, refuse } from './lib/program.ts';
import { programs } from './programs.ts';

const list = programs.map(([name, , measures]) => `  ${name.padEnd(16)}${measures}`).join('\n');
const usage = `Usage: npm run bench -- NAME [FLAG...]\n\n${list}\n\ntools/bench/README.md describes the methods.`;

// The program parses the remaining arguments.
const [wanted = '--help'] = process.argv.splice(2, 1);
const [, file] = programs.find(([name]) => name === wanted) ?? [];
if (file !== undefined) await import(`./${file}`);
else if (wanted === '--help') printLine(usage);
else refuse(`There is no benchmark "${wanted}".\n\n${usage}`);
