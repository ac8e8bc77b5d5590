/** What agents have announced of a task type, as a row of a list and in full. */
import { definitionFacts, defaultsLines, namedSchemas } from '../../domain/types/definition-text.ts';
import type { TypeView } from '../../index.ts';
import { factsOf, tableOf, type Cell } from './output.ts';
import { colors, jsonBlock, paragraphs, type Printable } from './styled.ts';

export function definitionsTable(rows: readonly TypeView[]): Printable {
  return tableOf(['type', 'kind', 'versions', 'agents', 'schemas', 'defaults'], rows.map(definitionRow));
}

function definitionRow(row: TypeView): Cell[] {
  const { type, kind, versions = [], agentCount, schemas = {}, areSchemasLeftOut, defaults } = row;
  return [
    type,
    kind,
    versions.join(', '),
    agentCount === 0 ? colors.red('0') : agentCount,
    areSchemasLeftOut === true ? 'left out' : Object.keys(schemas).join(', '),
    defaultsLines(defaults).join(', '),
  ];
}

export function definitionText(row: TypeView): Printable {
  const schemas = namedSchemas(row.schemas).map(([name, schema]) => [
    colors.bold(`schema of ${name}`),
    jsonBlock(schema),
  ]);
  return paragraphs([factsOf(definitionFacts(row)), ...schemas]);
}
