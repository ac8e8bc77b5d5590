/** `make soak` runs each steady load for DAYS simulated days, and prints what it took. It fails if a call was refused. */
import { soakLoads } from './support/soak-loads.ts';
import { DIVISOR, soak } from './support/soak-run.ts';

const days = Number(process.env['DAYS'] || 7);
const names = (process.env['LOADS'] || Object.keys(soakLoads).join()).split(',');
const unknown = names.find((name) => !Object.hasOwn(soakLoads, name));
if (!(days > 0)) throw new Error('DAYS must be a positive number');
if (unknown !== undefined)
  throw new Error(`LOADS has ${unknown}; the loads are ${Object.keys(soakLoads).join(', ')}`);

const print = ([name = '', ...cells]: readonly string[]): boolean =>
  process.stdout.write(`${name.padEnd(14)}${cells.map((cell) => cell.padStart(14)).join('')}\n`);
const percent = (share: number): string => `${Math.round(100 * share)} %`;

print([`${days} days, at 1/${DIVISOR} of the default limits`]);
print([
  'load',
  'calls',
  'refused',
  'peak memory',
  'peak stream',
  'peak live',
  'ledger/call',
  'stream/call',
  'written/byte',
]);
for (const name of names as (keyof typeof soakLoads)[]) {
  const { calls, refusals, peaks, bytes, problems } = await soak(soakLoads[name], 24 * days);
  print([
    name,
    String(calls),
    String([...refusals.values()].reduce((sum, count) => sum + count, 0)),
    ...[peaks.memory, peaks.stream, peaks.live].map(percent),
    ...[bytes.ledger, bytes.stream].map((each) => (each / calls).toFixed(0)),
    ((bytes.ledger + bytes.stream) / bytes.changed).toFixed(1),
  ]);
  for (const [text, count] of refusals) print([`  ${count} times: ${text}`]);
  for (const text of problems.slice(0, 10)) print([`  ${text}`]);
  if (refusals.size + problems.length > 0) process.exitCode = 1;
}
