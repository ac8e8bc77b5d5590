/** The schema of the `warnings` field in HTTP and MCP replies. It is apart from `unmatched-names.ts`, which must load quickly. */
import { shapeOf } from '../validation/naming.ts';
import { Texts } from './views.ts';

export const WarningsSchema = Texts(
  'present only if the request names a type, capability, agent or error code that is unknown',
);
export const warningsJsonSchema = shapeOf(WarningsSchema, new Map()).schema;
