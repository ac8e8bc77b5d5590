/** Texts about versions. */
import { FIRST_VERSION, versionIn, type TypeVersions } from './versions.ts';

/** One of an agent's types, such as `order v2` or `scan`. */
export function withVersion(type: string, versions: TypeVersions | undefined): string {
  const version = versionIn(versions, type);
  return version === FIRST_VERSION ? type : `${type} v${version}`;
}

/** The versions in a task view, as a line of its details. Null if it has met only the first. */
export function taskVersionText(
  version: number | undefined,
  startVersion: number | undefined,
): string | null {
  if (version === undefined) return null;
  return startVersion === undefined || startVersion === version
    ? String(version)
    : `${version}, started by ${startVersion}`;
}

/** Completes "needs …". `highest`: the highest version among the agents that are otherwise able. */
export function versionLackText(needed: number, highest: number | null, has = 'has'): string {
  const agents = highest === null ? 'announces a version' : `${has} more than version ${highest}`;
  return `version ${needed}, and no agent of that type ${agents}`;
}

export function versionRemedy(type: string, needed: number, highest: number | null): string {
  return `deploy version ${needed} or, after a rollback, run \`conclave lower-version ${type} ${highest ?? 1}\``;
}

/** For a list: `2`, or `1 → 2` if an earlier version started the task. Empty while any version may begin it. */
export function versionCell(attempt: number, version: number | undefined, startVersion = version): string {
  if (version === undefined) return attempt === 0 ? '' : '1';
  return (startVersion ?? version) < version ? `${String(startVersion)} → ${version}` : String(version);
}
