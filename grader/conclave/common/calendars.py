"""The names of months and weekdays, by language.

A word can name different months in different languages: "listopad" is October
in Croatian and November in Polish. So a lookup returns every language that has
the word, and the caller must rule out all but one meaning.
"""

from __future__ import annotations

import functools
import unicodedata

_SHORTEST_MONTH, _SHORTEST_WEEKDAY = 3, 2  # letters of an abbreviation
# Months from January; weekdays from Monday. "/" separates forms of one name.
_NAMES = {
    "English": (
        "january february march april may june july august september october "
        "november december",
        "monday tuesday wednesday thursday friday saturday sunday"),
    "German": (
        "januar/jänner februar/feber märz/mrz/maerz april mai juni juli "
        "august september oktober november dezember",
        "montag dienstag mittwoch donnerstag freitag samstag/sonnabend "
        "sonntag"),
    "French": (
        "janvier février mars avril mai juin juillet août septembre octobre "
        "novembre décembre",
        "lundi mardi mercredi jeudi vendredi samedi dimanche"),
    "Spanish": (
        "enero febrero marzo abril mayo junio julio agosto "
        "septiembre/setiembre octubre noviembre diciembre",
        "lunes martes miércoles jueves viernes sábado domingo"),
    "Catalan": (
        "gener febrer març abril maig juny juliol agost setembre octubre "
        "novembre desembre",
        "dilluns dimarts dimecres dijous divendres dissabte diumenge"),
    "Galician": (
        "xaneiro febreiro marzo abril maio xuño xullo agosto setembro outubro "
        "novembro decembro", "luns martes mércores xoves venres sábado "
        "domingo"),
    "Portuguese": (
        "janeiro fevereiro março abril maio junho julho agosto setembro "
        "outubro novembro dezembro",
        "segunda terça quarta quinta sexta sábado domingo"),
    "Italian": (
        "gennaio febbraio marzo aprile maggio giugno luglio agosto settembre "
        "ottobre novembre dicembre",
        "lunedì martedì mercoledì giovedì venerdì sabato domenica"),
    "Romanian": (
        "ianuarie februarie martie aprilie mai iunie iulie august septembrie "
        "octombrie noiembrie/nov decembrie",
        "luni marți miercuri joi vineri sâmbătă duminică"),
    "Dutch": (
        "januari februari maart/mrt april mei juni juli augustus september "
        "oktober november december",
        "maandag dinsdag woensdag donderdag vrijdag zaterdag zondag"),
    "Swedish": (
        "januari februari mars april maj juni juli augusti september oktober "
        "november december", "måndag tisdag onsdag torsdag fredag lördag "
        "söndag"),
    "Danish or Norwegian": (
        "januar februar marts/mars april maj/mai juni juli august september "
        "oktober november december/desember",
        "mandag tirsdag onsdag torsdag fredag lørdag søndag"),
    "Finnish": (
        "tammikuuta/tammik helmikuuta maaliskuuta huhtikuuta toukokuuta "
        "kesäkuuta heinäkuuta elokuuta syyskuuta lokakuuta marraskuuta "
        "joulukuuta",
        "maanantaina tiistaina keskiviikkona torstaina perjantaina lauantaina "
        "sunnuntaina"),
    "Polish": (
        "styczeń/stycznia luty/lutego marzec/marca kwiecień/kwietnia maja "
        "czerwiec/czerwca lipiec/lipca sierpień/sierpnia wrzesień/września "
        "październik/października listopada grudzień/grudnia",
        "poniedziałek wtorek środa czwartek piątek/pt sobota niedziela"),
    "Czech": (
        "leden/ledna února březen/března duben/dubna květen/května "
        "červen/června červenec/července srpen/srpna září říjen/října "
        "listopadu prosinec/prosince",
        "pondělí úterý středa čtvrtek/čt pátek sobota neděle"),
    "Slovak": (
        "januára februára marec/marca apríla mája júna júla augusta "
        "september/septembra október/októbra november/novembra "
        "december/decembra",
        "pondelok utorok streda štvrtok piatok sobota nedeľa"),
    "Croatian": (
        "siječanj/siječnja veljača/veljače ožujak/ožujka travanj/travnja "
        "svibanj/svibnja lipanj/lipnja srpanj/srpnja kolovoza rujan/rujna "
        "listopada studeni/studenoga prosinac/prosinca",
        "ponedjeljak utorak srijeda četvrtak petak subota nedjelja"),
    "Serbian or Slovene": (
        "januara februara marta/marec aprila maja juna/junij jula/julij "
        "avgusta septembar/september oktobar/oktober novembar/november "
        "decembar/december",
        "ponedeljak/ponedeljek utorak/torek sreda četvrtak/četrtek "
        "petak/petek subota/sobota nedelja"),
    "Hungarian": (
        "január február március április május június július augusztus "
        "szeptember október november december",
        "hétfő kedd szerda csütörtök péntek szombat vasárnap"),
    "Turkish": (
        "ocak şubat mart nisan mayıs haziran temmuz ağustos eylül ekim kasım "
        "aralık", "pazartesi salı çarşamba perşembe cuma cumartesi pazar"),
    "Indonesian": (
        "januari februari maret april mei juni juli agustus september oktober "
        "november desember", "senin selasa rabu kamis jumat sabtu minggu"),
    "Greek": (
        "ιανουαρίου/ιανουάριος φεβρουαρίου/φεβρουάριος μαρτίου/μάρτιος "
        "απριλίου/απρίλιος μαΐου/μάιος ιουνίου/ιούνιος ιουλίου/ιούλιος "
        "αυγούστου/αύγουστος σεπτεμβρίου/σεπτέμβριος οκτωβρίου/οκτώβριος "
        "νοεμβρίου/νοέμβριος δεκεμβρίου/δεκέμβριος",
        "δευτέρα τρίτη τετάρτη πέμπτη παρασκευή σάββατο κυριακή"),
    "Russian": (
        "январь/января февраль/февраля марта апрель/апреля май/мая июнь/июня "
        "июль/июля августа сентябрь/сентября октябрь/октября "
        "ноябрь/ноября декабрь/декабря",
        "понедельник/пн вторник среда четверг/чт пятница/пт суббота/сб "
        "воскресенье/вс"),
    "Bulgarian": (
        "януари февруари март април май юни юли август септември октомври "
        "ноември декември",
        "понеделник вторник сряда четвъртък петък събота неделя"),
    "Ukrainian": (
        "січень/січня лютий/лютого березень/березня квітень/квітня "
        "травень/травня червень/червня липень/липня серпень/серпня "
        "вересень/вересня жовтень/жовтня листопада грудень/грудня",
        "понеділок вівторок середа четвер пятниця субота неділя"),
    "Chinese, Japanese or Korean": (
        "", "星期一/周一/月曜日/월요일 星期二/周二/火曜日/화요일 星期三/周三/水曜日/수요일 "
        "星期四/周四/木曜日/목요일 星期五/周五/金曜日/금요일 星期六/周六/土曜日/토요일 "
        "星期日/周日/日曜日/일요일"),
}
LANGUAGES = frozenset(_NAMES)


def plain(text: str) -> str:
    """Lowercase text without accents."""
    if text.isascii():
        return text.lower()
    return unicodedata.normalize("NFC", "".join(
        one for one in unicodedata.normalize("NFKD", text.lower())
        if not unicodedata.combining(one))).replace("ı", "i")


def months(word: str) -> dict[str, list[int]]:
    """Language -> the months (1 to 12) that a name or abbreviation means."""
    return _lookup(plain(word), 0, _SHORTEST_MONTH)


def weekdays(word: str) -> dict[str, list[int]]:
    """Language -> the weekdays (1 is Monday) that a word means."""
    return _lookup(plain(word), 1,
                   1 if word >= "\u2e80" else _SHORTEST_WEEKDAY)


@functools.lru_cache(maxsize=1024)
def _lookup(word: str, table: int, shortest: int) -> dict[str, list[int]]:
    found = {}
    for language, tables in _NAMES.items():
        names = [one.split("/") for one in plain(tables[table]).split()]
        exact = [at for at, forms in enumerate(names, 1) if word in forms]
        numbers = exact or [
            at for at, forms in enumerate(names, 1) if len(word) >= shortest
            and any(form.startswith(word) for form in forms)]
        if numbers:
            found[language] = numbers
    # "mar" is March. Finnish "marraskuuta" is never shortened that far.
    if table == 0 and word == "mar":
        del found["Finnish"]
    return found
