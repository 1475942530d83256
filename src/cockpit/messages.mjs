// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Writes the texts of the page for translators: node messages.mjs >FILE.pot
 */
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { po } from "gettext-parser";
import ts from "typescript";

const here = import.meta.dirname;
const messages = {};

function note(file, node, source) {
    const words = node.arguments.filter(ts.isStringLiteralLike).map(arg => arg.text);
    const called = ts.isIdentifier(node.expression) ? node.expression.text : "";
    if ((called !== "_" && called !== "count") || words.length === 0)
        return;
    const line = source.getLineAndCharacterOfPosition(node.getStart()).line + 1;
    const known = messages[words[0]];
    const reference = `${file}:${line}`;
    messages[words[0]] = {
        msgid: words[0],
        ...(called === "count" && { msgid_plural: words[1] }),
        msgstr: called === "count" ? ["", ""] : [""],
        comments: { reference: known ? `${known.comments.reference}\n${reference}` : reference },
    };
}

function read(file) {
    const source = ts.createSourceFile(file, readFileSync(path.join(here, file), "utf8"), ts.ScriptTarget.ES2022,
        true, file.endsWith("x") ? ts.ScriptKind.TSX : ts.ScriptKind.TS);
    const visit = node => {
        if (ts.isCallExpression(node))
            note(file, node, source);
        ts.forEachChild(node, visit);
    };
    visit(source);
}

for (const folder of [".", "model", "view"])
    for (const name of readdirSync(path.join(here, folder)).sort())
        if (/\.tsx?$/.test(name))
            read(path.join(folder, name));
process.stdout.write(po.compile({
    charset: "utf-8",
    headers: { "Content-Type": "text/plain; charset=UTF-8", "Plural-Forms": "nplurals=2; plural=n != 1" },
    translations: { "": messages },
}));
