/** The option `temporal` with the two common polyfills. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { codecFor } from '../../src/values/codec.ts';
import { folderWith } from '../ai/support/packages.ts';
import { texts, textsOf, valuesOf } from './support/temporal.ts';

test.for(['temporal-polyfill', '@js-temporal/polyfill'])(
  '%s keeps its values, and exchanges them with the platform',
  async (name, { skip }) => {
    const folder = (await folderWith('temporal-polyfill@1.0.9', '@js-temporal/polyfill@0.5.1')) ?? skip();
    const entry = join(folder, `${name.replace('/', '-')}.mjs`);
    writeFileSync(entry, `export { Temporal } from '${name}';`);
    const { Temporal } = await import(pathToFileURL(entry).href);
    const platform = globalThis.Temporal;
    for (const use of ['payload', 'stepResult', 'state']) {
      const codecOf = (temporal) => codecFor({ values: 'exact', temporal }, use);
      for (const [from, to] of [
        [Temporal, Temporal],
        [Temporal, undefined],
        [platform, Temporal],
      ])
        expect(
          textsOf(to ?? platform, codecOf(to).read(codecOf(from).write(valuesOf(from), use), use)),
        ).toEqual(texts);
    }

    const codec = codecFor({ values: 'exact', temporal: Temporal }, 'payload');
    // Its offset had seconds.
    const historical = Temporal.ZonedDateTime.from('1970-01-01T00:00[Africa/Monrovia]');
    const stored = codec.write(historical, 'payload');
    expect(codec.read(stored, 'payload').equals(historical)).toBe(true);
    const underOtherRules = { ...stored, json: '2030-01-01T12:00:00+05:00[Europe/Berlin]' };
    expect(codec.read(underOtherRules, 'payload').toInstant().toString()).toBe('2030-01-01T07:00:00Z');
  },
);
