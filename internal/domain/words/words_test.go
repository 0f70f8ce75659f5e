package words

import (
	"strings"
	"testing"

	"golang.org/x/text/unicode/norm"
)

// People type one word in many ways, and each must find the others in either normal form.
func TestSameWords(t *testing.T) {
	for _, spellings := range []string{
		"café CAFE ｃａｆé ca\u00adfe", "Straße STRASSE STRAẞE", "İstanbul istanbul ISTANBUL", "ışık IŞIK isik", "οδός ΟΔΟΣ οδοσ", "ᾠδή ωδη",
		"مُحَمَّد محمد محـــمد", "أحمد احمد", "کتاب كتاب", "שָׁלוֹם שלום", "ガイド ｶﾞｲﾄﾞ", "한국어", "Łódź lodz", "Đường duong", "Ёлка елка", "Йод йод",
		"don’t don't", "ﬁne fine", "❤\ufe0f ❤", "\u095bरा ज\u093cरा", "น้ำ",
		"4821 ۴۸۲۱ ٤٨٢١ ४८२१ ๔๘๒๑ ４８２１", "90 𝟿𝟶 ৯০", "ラーメン らーめん ﾗｰﾒﾝ", "ヴァイオリン ゔぁいおりん",
	} {
		all := strings.Fields(norm.NFC.String(spellings) + " " + norm.NFD.String(spellings))
		for _, text := range all {
			for _, query := range all {
				if !Match("東京"+text+"です", Of(query+"\u3000京")) {
					t.Errorf("%q does not find %q", query, text)
				}
			}
		}
	}
}

// In these scripts a mark makes another word.
func TestDifferentWords(t *testing.T) {
	for query, text := range map[string]string{
		"かき": "かぎ", "ハン": "パン", "バン": "パン", "कल": "कुल", "कम": "काम", "राज": "राज़", "ปา": "ป่า", "ปู": "ปู่", "ไม่": "ไม้", "า": "ทำ",
		"가": "각", "мои": "мой", "red car": "a red bus", "x": "\xff",
	} {
		if Match(text, Of(query)) || Match(norm.NFD.String(text), Of(query)) {
			t.Errorf("%q finds %q", query, text)
		}
	}
}

// Quotes ask for words in their order, whichever keyboard has typed them.
func TestPhrases(t *testing.T) {
	const text = "My Red\n bicycle has a 5\" bell, says צה\"ל, and it’s Jo's, 'tis the girls' now"
	for query, want := range map[string]bool{
		`"red bicycle"`: true, "“red bicycle”": true, "„red bicycle“": true, "« red bicycle »": true, "「red bicycle」": true,
		`bell "red  bicycle", "has a"`: true, `"red bicy`: true, `"bell"`: true, `5" my`: true, `"says צה״ל"`: true,
		"‘red bicycle’": true, "'red bicycle'": true, "‚red bicycle‘": true, "‹red bicycle›": true, "‘it's jo’s’ bell": true,
		"jo’s it's": true, "'tis now": true, "girls' jo's": true, "‘bicycle red’": false, "‘jo's it's’": false,
		`"bicycle red"`: false, `"red bell"`: false, `"red bicycle" car`: false, `"my red" "a bell"`: false,
	} {
		if Match(text, Of(query)) != want {
			t.Errorf("%s, read as %q: want %v", query, Of(query), want)
		}
	}
	if got := Of(`" "`); len(got) > 0 {
		t.Errorf("empty quotes are the words %q", got)
	}
}
