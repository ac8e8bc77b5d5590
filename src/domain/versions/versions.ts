/** Versions of the code of task types. */

/** The version of a type that names none. */
export const FIRST_VERSION = 1;

/** An agent's version of each task type. A type that is not listed has the first version. */
export type TypeVersions = Readonly<Record<string, number>>;

export function versionIn(versions: TypeVersions, type: string): number {
  return (Object.hasOwn(versions, type) ? versions[type] : undefined) ?? FIRST_VERSION;
}
