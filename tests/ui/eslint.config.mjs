// The rules for src/front/ui, tests/ui and config/examples. Paths are relative to the root of the repository.
import { load } from './modules.mjs';

const globals = load('globals');

// These parse a string as markup, so a key or a value could become an element.
const HTML_SINKS = ['innerHTML', 'outerHTML', 'insertAdjacentHTML', 'setHTMLUnsafe', 'parseHTMLUnsafe', 'srcdoc',
    'createContextualFragment', 'parseFromString'];
const message = 'Build elements and text nodes instead.';

export default [
    load('@eslint/js').configs.recommended,
    {
        languageOptions: { ecmaVersion: 2023, sourceType: 'module', globals: globals.browser },
        rules: {
            'eqeqeq': ['error', 'always', { null: 'ignore' }],
            'max-len': ['error', { code: 120 }],
            'max-lines': ['error', { max: 400 }],
            'no-eval': 'error',
            'no-implied-eval': 'error',
            'no-new-func': 'error',
            'no-var': 'error',
            'prefer-const': 'error',
        },
    },
    {
        files: ['src/front/ui/*.js'],
        rules: {
            'no-script-url': 'error',
            'no-restricted-properties': ['error',
                ...HTML_SINKS.map((property) => ({ property, message })),
                ...['write', 'writeln'].map((property) => ({ object: 'document', property, message }))],
        },
    },
    // Tests run in Node, and pass functions to the browser.
    { files: ['tests/ui/*.mjs', 'config/examples/*/*.mjs'], languageOptions: { globals: globals.node } },
];
