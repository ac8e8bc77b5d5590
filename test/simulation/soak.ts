/**
 * `make soak` runs each steady load for a simulated week or year, or for DAYS days, and prints what it took. It fails if a call was
 * refused, or if a load of a year has not levelled off.
 */
import { lastingLoads, soakLoads, soakSettings } from './support/soak-loads.ts';
import { DIVISOR, growthIn, soak } from './support/soak-run.ts';

const daysOf = (name: string): number => Number(process.env['DAYS'] || (lastingLoads.has(name) ? 365 : 7));
const names = (process.env['LOADS'] || Object.keys(soakLoads).join()).split(',');
const unknown = names.find((name) => !Object.hasOwn(soakLoads, name));
if (!names.every((name) => daysOf(name) > 0)) throw new Error('DAYS must be a positive number');
if (unknown !== undefined)
  throw new Error(`LOADS has ${unknown}; the loads are ${Object.keys(soakLoads).join(', ')}`);

const print = ([name = '', ...cells]: readonly string[]): boolean =>
  process.stdout.write(`${name.padEnd(14)}${cells.map((cell) => cell.padStart(14)).join('')}\n`);
const percent = (share: number): string => `${Math.round(100 * share)} %`;

print([`At 1/${DIVISOR} of the default limits`]);
print([
  'load',
  'days',
  'calls',
  'refused',
  'peak memory',
  'peak keys',
  'peak stream',
  'peak live',
  'peak blocks',
  'ledger/call',
  'stream/call',
  'written/byte',
]);
for (const name of names as (keyof typeof soakLoads)[]) {
  const isLasting = lastingLoads.has(name);
  const { calls, refusals, peaks, quarters, bytes, problems } = await soak(
    soakLoads[name],
    24 * daysOf(name),
    isLasting,
    soakSettings[name],
  );
  print([
    name,
    String(daysOf(name)),
    String(calls),
    String([...refusals.values()].reduce((sum, count) => sum + count, 0)),
    ...[peaks.memory, peaks.keys, peaks.stream, peaks.live].map(percent),
    String(peaks.blocks),
    ...[bytes.ledger, bytes.stream].map((each) => (each / calls).toFixed(0)),
    ((bytes.ledger + bytes.stream) / bytes.changed).toFixed(1),
  ]);
  for (const [i, { memory, keys, stream, live, blocks }] of isLasting ? quarters.entries() : [])
    print([`  quarter ${i + 1}`, '', '', '', ...[memory, keys, stream, live].map(percent), String(blocks)]);
  const wrong = [...problems, ...(isLasting && daysOf(name) >= 365 ? growthIn(quarters) : [])];
  for (const [text, count] of refusals) print([`  ${count} times: ${text}`]);
  for (const text of wrong.slice(0, 10)) print([`  ${text}`]);
  if (refusals.size + wrong.length > 0) process.exitCode = 1;
}
