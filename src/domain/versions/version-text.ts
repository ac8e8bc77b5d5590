/** Texts about versions. */
import { counted } from '../../lib/counted.ts';
import { FIRST_VERSION } from './versions.ts';

/** An entry in the `versions` of an agent's view. */
interface ShownVersion {
  readonly type: string;
  readonly version: number;
  readonly lower?: readonly number[];
}

/** One of an agent's types, such as `order v2`, `order v1+v2` or `scan`. */
export function withVersion(type: string, versions: readonly ShownVersion[] | undefined): string {
  const { version = FIRST_VERSION, lower = [] } = versions?.find((each) => each.type === type) ?? {};
  return version === FIRST_VERSION ? type : `${type} v${[...lower, version].join('+v')}`;
}

/** The versions in a task view, as a line of its details. Null if it has met only the first. */
export function taskVersionText(
  version: number | undefined,
  startVersion: number | undefined,
  ranVersion?: number,
): string | null {
  if (version === undefined) return null;
  const current = ranVersion ?? version;
  const started = (startVersion ?? current) === current ? '' : `, started by ${String(startVersion)}`;
  return `${current}${started}${current < version ? `, needs an agent with ${version}` : ''}`;
}

/** Completes "needs …". `highest`: the highest version among the agents that are otherwise able. */
export function versionLackText(needed: number, highest: number | null, has = 'has'): string {
  const agents = highest === null ? 'announces a version' : `${has} more than version ${highest}`;
  return `version ${needed}, and no agent of that type ${agents}`;
}

export function versionRemedy(type: string, needed: number, highest: number | null): string {
  return `deploy version ${needed} or, after a rollback, run \`conclave lower-version ${type} ${highest ?? 1}\``;
}

/** A row in the `versions` of a type's summary. */
interface VersionUse {
  readonly version: number;
  readonly agents: number;
  readonly remaining?: number | undefined;
  readonly isRemovable?: boolean | undefined;
}

/** Whether the older handlers can go. Of the versions that no agent has any more, only the latest is mentioned. `rows`: highest first. */
export function removalTexts(rows: readonly VersionUse[]): string[] {
  const newest = rows.find(({ agents }) => agents > 0)?.version ?? 0;
  return rows
    .filter(({ version }) => version < newest)
    .flatMap(({ version, agents, remaining, isRemovable }, index) => {
      if (remaining === undefined || (index > 0 && agents + remaining === 0)) return [];
      if (remaining > 0) return `version ${version} still has ${counted(remaining, 'open or failed task')}`;
      const done = `version ${version} has no open task left, and no failed one that could be retried`;
      if (isRemovable !== true) return `${done}, but an agent with no higher version can begin new ones`;
      return agents === 0 ? done : `${done}: its handler can be removed`;
    });
}

/** For a list: `2`, or `1 → 2` if an earlier version started the task. Empty while any version may begin it. */
export function versionCell(attempt: number, version: number | undefined, startVersion = version): string {
  if (version === undefined) return attempt === 0 ? '' : '1';
  return (startVersion ?? version) < version ? `${String(startVersion)} → ${version}` : String(version);
}
