/**
 * Measures ten million idle actors on a real server. Arguments name the rows; default: all. `SCALE` multiplies the counts, and only 1
 * measures the default settings. docs/internals/performance.md describes the rows.
 */
import { SCALE, withSite } from './archived/site.ts';
import { measureByCalls } from './idle/by-calls.ts';
import { measureGenerated } from './idle/generated.ts';
import { measureUpgrade } from './idle/upgrade.ts';
import { machineText } from './report/machine.ts';

const rows = { calls: measureByCalls, generated: measureGenerated, upgrade: measureUpgrade };

const asked = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(rows);
const unknown = asked.find((name) => !Object.hasOwn(rows, name));
if (unknown !== undefined) throw new Error(`no row ${unknown}; there are ${Object.keys(rows).join(', ')}`);
if (!(SCALE >= 0.001 && SCALE <= 1)) throw new Error('SCALE must be from 0.001 to 1');

console.log(`${machineText()}; scale ${SCALE}`);
for (const name of asked) await withSite(rows[name as keyof typeof rows]);
