/** A million waiting tasks may each keep the names of their own options, and tasks that arrive together mostly have the same ones. */

const none: readonly string[] = [];
let latest = none;

/** An equal list for a task to keep: that of the task before it, or else a copy without the spare capacity that `push` leaves. */
export function sharedOwnOptions(names: readonly string[] | undefined): readonly string[] | undefined {
  if (names === undefined) return undefined;
  if (names.length === 0) return none;
  if (names.length !== latest.length || names.some((name, i) => name !== latest[i])) latest = names.slice();
  return latest;
}
