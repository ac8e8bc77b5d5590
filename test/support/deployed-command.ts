/**
 * Runs a deployment file's command line with the files that the deployment mounts, but without NATS. A command that gets as far
 * as the connection error has accepted every argument and read every file.
 */
import { makeToken } from '../../src/http/access/tokens.ts';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { conclave, type Ended } from './command.ts';
import { freePort } from './free-port.ts';

export interface DeployedCommand {
  readonly words: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Path in the deployment → path here. */
  readonly files: Readonly<Record<string, string>>;
}

export async function runWithoutNats({ words, env, files }: DeployedCommand): Promise<Ended> {
  // Use a free port: unlike a container, this machine shares its ports with other tests.
  const port = String(await freePort());
  const here = words.map((word) =>
    Object.entries(files)
      .reduce((text, [path, real]) => text.replaceAll(path, real), word)
      .replace(/\b8201$/, port),
  );
  return conclave(here, { env: { ...env, NATS_URL: `nats://127.0.0.1:${await freePort()}` } });
}

export interface Scratch {
  file(name: string, content: string): string;
  tokens(): string;
  remove(): void;
}

/** A folder for the files that a user supplies, such as secrets and handlers from a ConfigMap. */
export function newScratch(): Scratch {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-deployed-'));
  const file: Scratch['file'] = (name, content) => {
    const path = join(folder, name);
    writeFileSync(path, content);
    return path;
  };
  return {
    file,
    tokens: () => file('tokens.json', JSON.stringify({ tokens: [makeToken('test', ['read']).entry] })),
    remove: () => rmSync(folder, { recursive: true, force: true }),
  };
}
