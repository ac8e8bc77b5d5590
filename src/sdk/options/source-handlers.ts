/** Finds the sources among an agent's handlers. */
import type { FieldProblem } from '../../domain/base/errors.ts';
import type { AnnouncedSource } from '../../domain/base/source.ts';
import { codeOf, versionOf } from '../tasks/handler-version.ts';
import type { Handler } from '../tasks/handler.ts';

export function announcedSourcesOf(
  handlers: Readonly<Record<string, Handler>>,
  fields: FieldProblem[],
): AnnouncedSource[] {
  const sourceOf = (type: string): AnnouncedSource | undefined => {
    const handler = handlers[type];
    return typeof handler === 'function' ? codeOf(handler)?.source : undefined;
  };
  return Object.entries(handlers).flatMap(([type, handler]) => {
    const source = sourceOf(type);
    if (source === undefined || source.refusedType === type) return [];
    const { name, refusedType } = source;
    if (name !== type)
      fields.push({ field: `tasks.${type}`, message: `is the source ${name}: list it under that name` });
    else if (sourceOf(refusedType)?.name !== name)
      fields.push({
        field: `tasks.${refusedType}`,
        message: `is the type of the messages that source ${name} refuses: rename it`,
      });
    // An item of `tasks` may override the version of its definition.
    return { ...source, ...(source.code && { code: { ...source.code, version: versionOf(handler) } }) };
  });
}
