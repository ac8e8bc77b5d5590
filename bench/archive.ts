/**
 * Measures the archive on a real server. Arguments name the rows; default: all but `keys-paced`, which takes 75 minutes. `SCALE`
 * multiplies the counts and the limits, and only 1 measures the default settings. The files in `archived/` describe the rows.
 */
import { measureHistory, historyRows } from './archived/history.ts';
import { measureKeys, measurePacedKeys } from './archived/keys.ts';
import { measureBytes } from './archived/row-bytes.ts';
import { SCALE } from './archived/site.ts';
import { machineText } from './report/machine.ts';

const usual: readonly string[] = ['bytes', 'keys', ...historyRows];
const all = [...usual, 'keys-paced'];
const asked = new Set(process.argv.length > 2 ? process.argv.slice(2) : usual);
const unknown = [...asked].find((name) => !all.includes(name));
if (unknown !== undefined) throw new Error(`no row ${unknown}; there are ${all.join(', ')}`);
if (!(SCALE >= 0.005 && SCALE <= 1)) throw new Error('SCALE must be from 0.005 to 1');

console.log(`${machineText()}; scale ${SCALE}`);
if (asked.has('bytes')) await measureBytes();
if (asked.has('keys')) await measureKeys();
if (asked.has('keys-paced')) await measurePacedKeys();
if (historyRows.some((name) => asked.has(name))) await measureHistory(asked);
