/** 0.1.0 took the own properties of any object as handlers, so an instance of a class could have helper methods beside them. */
import { warnOnce, type WarningLog } from './deprecation.ts';

/** Members that the object inherits, except from `Object`. They handle no tasks. */
export function inheritedMembers(tasks: object): string[] {
  return namesAbove(tasks).filter((name) => !(name in Object.prototype) && !Object.hasOwn(tasks, name));
}

export function warnOfInheritedHandlers(log: WarningLog, tasks: object): void {
  const names = inheritedMembers(tasks);
  if (names.length === 0 || Object.keys(tasks).length === 0) return;
  warnOnce(
    log,
    'tasks.inherited',
    `inherited members of tasks handle no tasks (${names.join(', ')}): give the handlers in a plain object`,
  );
}

function namesAbove(object: object): string[] {
  const parent = Object.getPrototypeOf(object) as object | null;
  return parent === null ? [] : [...Object.getOwnPropertyNames(parent), ...namesAbove(parent)];
}
