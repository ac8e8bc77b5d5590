/** Locates the user's configuration file and XDG folder, and expands `~`. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { variable } from '../input/environment.ts';

/** Where a program keeps its configuration: `$XDG_CONFIG_HOME/<program>`, or `~/.config/<program>`. */
export function configFolder(program: string): string {
  return join(variable('XDG_CONFIG_HOME') ?? join(homedir(), '.config'), program);
}

const names = ['conclave.yaml', 'conclave.yml', 'conclave.json'];

/** The first configuration file found in the working folder, then in the user's; null if there is none. */
export function findConfigFile(): string | null {
  const here = names.map((name) => resolve(name));
  const own = names.map((name) => join(configFolder('conclave'), name));
  return [...here, ...own].find((file) => existsSync(file)) ?? null;
}

/** Expands a leading `~` to the home folder. */
export function expanded(path: string): string {
  return path === '~' || path.startsWith('~/') ? join(homedir(), path.slice(1)) : path;
}
