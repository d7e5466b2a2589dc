//! From bytes to rows of cells: encodings, separators, quotes and workbooks.

use std::collections::BTreeMap;
use std::io::Cursor;
use std::panic;

use calamine::{Data, Dimensions, Reader, Sheets};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};

use super::cells::{clean, looks_like_address, surrounding};
use super::columns::Header;
use super::model::{Fault, Findings, Place, Reading, Source};

const SEPARATORS: [u8; 4] = *b",;\t|";
/// The separator is chosen by so many rows.
const SAMPLE: usize = 200;
/// A line that is put behind the text. It ends up inside a cell if a quote is left open. Decoded text has no NUL.
const END: &str = "\0";

/// A row that is not empty.
pub(super) struct Row {
    pub(super) at: Place,
    /// The cells that are not empty, by their position.
    pub(super) cells: BTreeMap<usize, String>,
    /// In a text file, the number of fields, empty ones included.
    pub(super) width: Option<usize>,
}

pub(super) type Sheet = Vec<Row>;

/// The text of a file, with `\n` as its only line end.
pub(super) fn decode(bytes: &[u8], file: &Place, findings: &mut Findings) -> Result<String, Fault> {
    let guess: &Encoding = match bytes {
        [1..=255, 0, ..] => UTF_16LE,
        [0, 1..=255, ..] => UTF_16BE,
        _ if std::str::from_utf8(bytes).is_ok() => UTF_8,
        _ => WINDOWS_1252,
    };
    // A byte order mark overrules the guess.
    let (text, encoding, _) = guess.decode(bytes);
    if text.contains(END) {
        let text = "this is not a text file; unpack it, or export it again as text";
        return Err((file.line(1), text.to_owned()));
    }
    if encoding == WINDOWS_1252 {
        findings.warn(file, "it is not UTF-8, and is read as Windows-1252");
    }
    let text = text.trim_end_matches('\x1a');
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

/// Reads CSV with the separator that gives the best header.
pub(super) fn delimited(text: &str, file: &Place, reading: Reading<'_>) -> Result<Sheet, Fault> {
    let text = format!("{text}\n{END}");
    let score = |separator: &u8| {
        let rows = rows(&text, *separator, file, reading.source)
            .take(SAMPLE)
            .flatten();
        let headers = rows.filter_map(|row| Header::of(&row, reading));
        headers.map(|header| header.known()).max()
    };
    // Of equal scores, the last one wins.
    let separator = SEPARATORS
        .into_iter()
        .rev()
        .max_by_key(score)
        .unwrap_or(b',');
    rows(&text, separator, file, reading.source).collect()
}

fn rows(
    text: &str,
    separator: u8,
    file: &Place,
    source: Source,
) -> impl Iterator<Item = Result<Row, Fault>> {
    let mut builder = csv::ReaderBuilder::new();
    builder
        .delimiter(separator)
        .has_headers(false)
        .flexible(true);
    // Text in memory, with any number of fields, cannot fail to be read.
    let records = builder
        .from_reader(text.as_bytes())
        .into_records()
        .flatten();
    records
        .filter(|record| record.as_slice() != END)
        .filter_map(move |record| {
            // The position is that of the empty lines before the record.
            let position = record.position()?;
            let rest = text.get(usize::try_from(position.byte()).ok()?..)?;
            let skipped = rest.bytes().take_while(|byte| *byte == b'\n').count();
            let at = file.line(position.line() + skipped as u64);
            if record
                .iter()
                .any(|cell| swallows_rows(cell, separator, source))
            {
                let text =
                    "a quote (\") opens here and takes in the rows below; close it, or remove it";
                return Some(Err((at, text.to_owned())));
            }
            let cells = record.iter().map(clean).enumerate();
            let cells: BTreeMap<_, _> = cells.filter(|(_, cell)| !cell.is_empty()).collect();
            let width = Some(record.len());
            (!cells.is_empty()).then_some(Ok(Row { at, cells, width }))
        })
}

/// Whether a quoted cell runs to the end of the file, or to a quote in a later row.
fn swallows_rows(cell: &str, separator: u8, source: Source) -> bool {
    let separator = char::from(separator);
    // Prose has a space behind its commas.
    let is_row = |line: &str| {
        line.split(separator)
            .skip(1)
            .any(|field| !field.starts_with(' '))
            && line.split(separator).any(looks_like_address)
    };
    // A program closes its quotes, whatever people have written between them.
    cell.ends_with(END) || source == Source::Csv && cell.lines().skip(1).any(is_row)
}

/// Whether the file begins as XLSX and ODS (zip) or XLS (compound file) do.
pub(super) fn is_workbook(bytes: &[u8]) -> bool {
    bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"\xd0\xcf\x11\xe0")
}

/// Reads all sheets of a workbook.
pub(super) fn workbook(bytes: &[u8], file: &Place) -> Result<Vec<Sheet>, Fault> {
    // The library trusts offsets in the file, so a damaged one can make it panic.
    let hook = panic::take_hook();
    panic::set_hook(Box::new(|_| {}));
    let read = panic::catch_unwind(|| sheets(bytes, file).map_err(|e| e.to_string()));
    panic::set_hook(hook);
    read.unwrap_or_else(|_| Err("it is damaged".to_owned())).map_err(|reason| {
        let text = format!("the workbook cannot be read ({reason}); open it in a spreadsheet program, and save it as CSV");
        (file.clone(), text)
    })
}

fn sheets(bytes: &[u8], file: &Place) -> Result<Vec<Sheet>, calamine::Error> {
    let mut book = calamine::open_workbook_auto_from_rs(Cursor::new(bytes))?;
    let all = book.sheets_metadata().to_vec();
    let all = all
        .iter()
        .filter(|one| one.typ == calamine::SheetType::WorkSheet);
    all.map(|one| sheet(&mut book, &one.name, file)).collect()
}

fn sheet(
    book: &mut Sheets<Cursor<&[u8]>>,
    name: &str,
    file: &Place,
) -> Result<Sheet, calamine::Error> {
    let mut rows: BTreeMap<usize, BTreeMap<usize, String>> = BTreeMap::new();
    let mut put = |row: usize, column: usize, value: &Data| {
        let text = clean(&value.to_string());
        if !text.is_empty() {
            rows.entry(row).or_default().insert(column, text);
        }
    };
    if let Sheets::Xlsx(book) = book {
        // Cell by cell: as a grid, one stray cell in the far corner would take all memory.
        let mut cells = book.worksheet_cells_reader(name)?;
        while let Some(cell) = cells.next_cell()? {
            let (row, column) = cell.get_position();
            put(
                row as usize,
                column as usize,
                &cell.get_value().clone().into(),
            );
        }
    } else {
        let grid = book.worksheet_range(name)?;
        let (top, left) = grid.start().unwrap_or_default();
        for (row, column, value) in grid.used_cells() {
            put(top as usize + row, left as usize + column, value);
        }
    }
    let merged = match book {
        Sheets::Xlsx(book) => book.merge_cells_by_sheet_name(name)?,
        Sheets::Xls(book) => book.merge_cells_by_sheet_name(name)?,
        _ => Vec::new(),
    };
    merged.iter().for_each(|area| fill_down(&mut rows, area));
    let place = Place::file(&format!("{file}[{name}]"));
    let row = |(index, cells): (usize, _)| Row {
        at: place.line(index as u64 + 1),
        cells,
        width: None,
    };
    Ok(rows.into_iter().map(row).collect())
}

/// A cell that is merged over several addresses speaks of each. Without it the lower ones would look unused.
fn fill_down(rows: &mut BTreeMap<usize, BTreeMap<usize, String>>, area: &Dimensions) {
    let (top, column) = (area.start.0 as usize, area.start.1 as usize);
    let text = rows.get(&top).and_then(|row| row.get(&column));
    // An address or network is to be read once.
    let Some(text) = text.filter(|text| surrounding(text).is_err()).cloned() else {
        return;
    };
    for (_, row) in rows.range_mut(top..=top.max(area.end.0 as usize)) {
        if row.values().any(|cell| looks_like_address(cell)) {
            row.entry(column).or_insert_with(|| text.clone());
        }
    }
}
