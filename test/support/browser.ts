/** The Chromium of this machine, for tests and pictures that need a real browser; `make e2e` installs one where it can. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

/** The headless shell comes first: it is the same engine without windows, which cost a third of the time. */
const names = [
  'chromium-headless-shell',
  'chromium',
  'chromium-browser',
  'google-chrome',
  'google-chrome-stable',
];

/** The browser's path, or null if there is none. `CONCLAVE_CHROMIUM` overrides the search. */
export function browserPath(): string | null {
  const { CONCLAVE_CHROMIUM: chosen, PATH = '' } = process.env;
  if (chosen !== undefined) return chosen;
  const installed = PATH.split(delimiter).flatMap((folder) => names.map((name) => join(folder, name)));
  return installed.find((path) => existsSync(path)) ?? null;
}
