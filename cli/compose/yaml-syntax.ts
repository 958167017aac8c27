import { Composer, CST, Lexer, LineCounter, Parser, type ParsedNode, type YAMLError } from 'yaml';
import { checkDepth, limits } from './limits.ts';
import { FatalProblem, type Place } from './tree.ts';

export type PlaceAt = (offset: number) => Place;

export function placesIn(text: string, file: string, directory: string): PlaceAt {
  const lines = new LineCounter();
  lines.addNewLine(0);
  for (let end = text.indexOf('\n'); end >= 0; end = text.indexOf('\n', end + 1)) lines.addNewLine(end + 1);
  return (offset) => {
    const { line, col } = lines.linePos(offset);
    return { file, line, column: col, directory };
  };
}

/** The root node of each document, with untyped scalars and unresolved aliases. Throws at the first syntax error. */
export function* yamlDocuments(text: string, placeAt: PlaceAt): Generator<ParsedNode | null> {
  // The library's check for duplicate keys is quadratic, so the caller does its own.
  const composer = new Composer({ schema: 'failsafe', uniqueKeys: false, strict: false, resolveKnownTags: false });
  for (const { errors, contents } of composer.compose(syntaxTrees(tokenize(text, placeAt), placeAt))) {
    const error = errors.find((one) => !isTolerated(one));
    if (error !== undefined) throw syntaxError(placeAt(error.pos[0]), error.message);
    yield contents;
  }
}

function isTolerated({ code, message }: YAMLError): boolean {
  return code === 'MISSING_CHAR' && message.startsWith('Comments must be separated');
}

function syntaxError(at: Place, message: string): FatalProblem {
  const reason = message.replace(' in block collection must be sufficiently indented and', ' must');
  return new FatalProblem(at, `invalid YAML: ${reason.charAt(0).toLowerCase()}${reason.slice(1, 200)}`);
}

function* syntaxTrees(tokens: readonly string[], placeAt: PlaceAt): Generator<CST.Token> {
  const parser = new Parser();
  for (const token of tokens) {
    for (const tree of parser.next(token)) {
      if (tree.type === 'error') throw syntaxError(placeAt(tree.offset), tree.message);
      yield tree;
    }
    // The stack also holds the document and the current scalar.
    if (parser.stack.length > limits.depth) checkDepth(parser.stack.length - 2, placeAt(parser.offset), 'YAML');
  }
  yield* parser.end();
}

/** Tokens that the lexer inserts; they take no room in the source. */
const markers = new Set<string>([CST.DOCUMENT, CST.FLOW_END, CST.SCALAR]);
const entryIndicators = new Set([':', '-', '?', ',']);

/** Lexing is much cheaper than parsing, so an oversized file is refused here. */
function tokenize(text: string, placeAt: PlaceAt): string[] {
  const tokens: string[] = [];
  let entries = 0;
  let previous = '';
  for (const [token, offset] of lenientTokens(text)) {
    tokens.push(token);
    if (!entryIndicators.has(token)) continue;
    if (token !== ',' || previous !== ':') entries += 1;
    previous = token;
    if (entries > limits.fileEntries) {
      throw new FatalProblem(
        placeAt(offset),
        `the file exceeds the limit of ${limits.fileEntries} keys and list items`,
      );
    }
  }
  return tokens;
}

/**
 * Docker Compose ignores indentation inside quotes and brackets and reads the dash in `[wget, -O, -]` as a string. YAML 1.2 allows neither,
 * and the library has no option for them. So this suspends the lexer's required indentation there, which is private state: the version
 * of the library is pinned and parse.test.ts covers it.
 */
function* lenientTokens(text: string): Generator<readonly [token: string, end: number]> {
  const lexer = new Lexer();
  let offset = 0;
  let suspended: unknown;
  let previous = '';
  for (const token of lexer.lex(text)) {
    if (!markers.has(token)) offset += token.length;
    const next = text.charAt(offset);
    const inFlow = Reflect.get(lexer, 'flowLevel') !== 0;
    const startsQuote = (next === '"' || next === "'") && /^[ \t]+$/.test(token);
    if (inFlow || startsQuote || token === '[' || token === '{') {
      suspended ??= Reflect.get(lexer, 'indentNext');
      Reflect.set(lexer, 'indentNext', 0);
    } else if (suspended !== undefined) {
      Reflect.set(lexer, 'indentNext', suspended);
      suspended = undefined;
    }
    if (inFlow && token === '-' && previous !== CST.SCALAR && /[,\]}]/.test(next)) yield [CST.SCALAR, offset];
    yield [token, offset];
    previous = token;
  }
}
