/** An agent and its handlers may come from two copies of this package. They share private interfaces, so both must be of one release. */
import { invalidField } from '../../domain/base/errors.ts';
import { VERSION } from '../version.ts';

/** Where release 0.10.0 keeps a binding, which names no release. */
const keyOfUnnamed = Symbol.for('conclave.binding');
export const UNNAMED_RELEASE = '0.10.0';

/** The problem of a field that has handlers. */
export function mixedReleasesText(ofHandlers: string, ofAgent: string): string {
  return `uses conclave ${ofHandlers}, but is run by conclave ${ofAgent}: install one release in both places, or run the project's own command with npx conclave`;
}

/** Whether `handle` of release 0.10.0 has made this handler or item. */
export function isOfUnnamedRelease(holder: object): boolean {
  return Object.prototype.propertyIsEnumerable.call(holder, keyOfUnnamed);
}

/** An agent of 0.10.0 compares no releases, so its join fails where it looks for the handler's binding. */
export function refuseUnnamedAgent(handler: object): void {
  Object.defineProperty(handler, keyOfUnnamed, {
    get(): never {
      throw invalidField('tasks', mixedReleasesText(VERSION, UNNAMED_RELEASE));
    },
  });
}
