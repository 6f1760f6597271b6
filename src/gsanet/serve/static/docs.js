// Draws the OpenAPI description of the service.

import { $, element } from './page.js';

const api = await (await fetch('openapi.json')).json();

/** Text with code in backticks. */
const prose = text => String(text ?? '').split('`').map((part, i) => (i % 2 ? element('code', { textContent: part }) : part));

const resolve = schema => (schema?.$ref ? api.components.schemas[schema.$ref.split('/').pop()] : schema) ?? {};

function type(schema) {
  const found = schema.$ref ? resolve(schema) : schema;
  if (found.anyOf) return found.anyOf.map(type).join(' or ');
  if (found.enum) return found.enum.map(value => JSON.stringify(value)).join(', ');
  if (found.const !== undefined) return JSON.stringify(found.const);
  if (found.type === 'array') return found.items ? `list of ${type(found.items)}` : 'list';
  return found.format === 'binary' ? 'file' : found.type ?? 'any';
}

/** Table of the properties of a schema, with a title; nothing if it has none. */
function table(title, schema) {
  const entries = Object.entries(resolve(schema).properties ?? {});
  if (!entries.length) return [];
  const row = (tag, cells) => element('tr', {}, ...cells.map(text => element(tag, {}, ...prose(text))));
  const rows = entries.map(([name, field]) => row('td', [name, type(field), field.default === undefined ? '' : JSON.stringify(field.default),
    name === 'options' ? 'JSON, see below' : field.description ?? resolve(field).description]));
  const head = element('thead', {}, row('th', ['name', 'type', 'default', 'meaning']));
  return [element('h3', { textContent: title }), element('div', { className: 'table' }, element('table', {}, head, element('tbody', {}, ...rows)))];
}

function route(method, path, { description, parameters = [], requestBody, responses }) {
  const form = requestBody?.content['multipart/form-data'].schema;
  const [success, answer] = Object.entries(responses).find(([status]) => status < 300);
  const json = resolve(answer.content?.['application/json']?.schema);
  return element('details', {},
    element('summary', {}, element('span', { className: 'method', textContent: method.toUpperCase() }),
      element('code', { textContent: path })),
    element('p', {}, ...prose(description)),
    ...table('Parameters', { properties: Object.fromEntries(parameters.map(one => [one.name, { ...one.schema, description: one.description }])) }),
    ...table('Parts of the form', form),
    ...table('Options', form?.properties.options),
    ...table(`Answer ${success}`, json.items ? json.items : json));
}

$('about').append(...prose(api.info.description));
$('example').textContent = `curl -F file=@holiday.mp4 -F 'options={"quality": "best", "save": ["alpha"]}' ${location.origin}/v1/jobs`;
for (const [path, methods] of Object.entries(api.paths)) {
  for (const [method, one] of Object.entries(methods)) $('docs').append(route(method, path, one));
}
